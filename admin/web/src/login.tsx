import { signal } from "@preact/signals";
import type { JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";

import { useAction } from "./action";
import { ApiError, badInput, call, cookie, hasToken, isLoggedOut, person, role, useToken } from "./api";
import { valuesOf } from "./forms";
import { Problem } from "./parts";

// A browser drops cookies that are for TLS alone when the page came without it, unless it came from this machine.
const DROPPED =
  "You are logged in, but your browser keeps no session: this page came over plain HTTP from another machine. " +
  "Open it over HTTPS, or through an SSH tunnel from 127.0.0.1.";

const WRONG_TOKEN =
  "This node does not accept that token. It takes the one in the file that its --admin-token-file names. " +
  "If it has no such flag, log in with an access key.";

// The node's words, if the last logout does not hold on every node yet.
const warning = signal("");

// Who logged in last in this browser, in any of its tabs.
const WHO = "keelson.access_key";

// Whoever goes on with a session of their own finds the page as it was, with all that was typed. Another person does not.
function enter(who: string): void {
  let isSame = false;
  try {
    isSame = localStorage.getItem(WHO) === who;
    localStorage.setItem(WHO, who);
  } catch {
    // This browser stores nothing, so nobody knows who it was.
  }
  if (!isSame) person.value += 1;
  isLoggedOut.value = false;
  warning.value = "";
}

async function enterWithKey(values: Record<string, string>): Promise<void> {
  const { access_key = "", secret_key = "" } = values;
  await call("POST", "auth/login", { access_key, secret_key });
  if (cookie("admin_csrf") === "") throw new ApiError(0, "no_cookies", DROPPED, false);
  enter(access_key);
}

async function enterWithToken(values: Record<string, string>): Promise<void> {
  useToken(values["token"] ?? "");
  try {
    await call("GET", "cluster");
  } catch (error) {
    useToken("");
    // The node's own words are for programs, and ask for a header.
    throw error instanceof ApiError && error.code === "unauthenticated" ? badInput(WRONG_TOKEN) : error;
  }
  enter("");
}

// Ends the session on every node. What is on the page is gone with it.
export async function logOut(): Promise<void> {
  try {
    if (hasToken()) useToken("");
    else await call("POST", "auth/logout", {});
  } catch (error) {
    const wasOver = error instanceof ApiError && ["unauthenticated", "logout_pending"].includes(error.code);
    if (!wasOver) throw error;
    if (error.code === "logout_pending") warning.value = error.message;
  }
  person.value += 1;
  role.value = null;
  isLoggedOut.value = true;
}

export function Login(): JSX.Element {
  const action = useAction();
  const before = useRef(document.activeElement); // In the page behind, which is hidden meanwhile.
  useEffect(
    () => () => {
      if (before.current instanceof HTMLElement) before.current.focus({ preventScroll: true });
    },
    [],
  );
  const send =
    (act: (values: Record<string, string>) => Promise<void>) =>
    (event: SubmitEvent): void => {
      event.preventDefault();
      const values = valuesOf(event.currentTarget as HTMLFormElement);
      void action.run(() => act(values));
    };
  return (
    <main class="login">
      <h1>Keelson</h1>
      {role.value === null ? null : <p>Your session is over. Log in to go on: what you typed is still there.</p>}
      {warning.value === "" ? null : <p role="alert">{warning.value}</p>}
      <form onSubmit={send(enterWithKey)}>
        <fieldset disabled={action.isBusy}>
          <label>
            Access key
            <input name="access_key" autocomplete="username" required autofocus />
          </label>
          <label>
            Secret key
            <input name="secret_key" type="password" autocomplete="current-password" required />
          </label>
          <button class="main">Log in</button>
        </fieldset>
      </form>
      <Problem error={action.error} />
      <details>
        <summary>I have the admin token</summary>
        <form onSubmit={send(enterWithToken)}>
          <fieldset disabled={action.isBusy}>
            <label>
              Admin token
              <input name="token" type="password" autocomplete="off" required />
            </label>
            <button>Use the token</button>
          </fieldset>
          <p class="hint">It is kept in this page alone, until you close or reload it.</p>
        </form>
      </details>
    </main>
  );
}
