// The console: which view belongs to which URL, and what stands around all of them.
import { effect } from "@preact/signals";
import { type JSX, render } from "preact";

import { notice, tell, useAction } from "./action";
import { cookie, hasToken, isLoggedOut, person, role } from "./api";
import { Audit } from "./audit";
import { BucketSettings } from "./bucket_settings";
import { Bucket, Buckets } from "./buckets";
import { Connect } from "./connect";
import { followCluster } from "./data";
import { Group } from "./group";
import { Watch } from "./health";
import { HeatMap } from "./heat";
import { Item } from "./item";
import { Login, logOut } from "./login";
import { ObjectPage } from "./object";
import { Overview } from "./overview";
import { Link } from "./parts";
import { Placement } from "./placement";
import { Queue, Queues } from "./queues";
import { place } from "./router";
import { Shards } from "./shards";
import { Table, Tables } from "./tables";
import { User, Users } from "./users";

function View(): JSX.Element {
  const [kind, name, part, id] = place.value.path;
  if (kind === undefined) return <Overview />;
  if (kind === "groups" && name !== undefined) return <Group key={name} id={name} />;
  if (kind === "placement") return <Placement />;
  if (kind === "shards") return <Shards />;
  if (kind === "buckets") {
    if (name === undefined) return <Buckets />;
    if (part === "settings") return <BucketSettings key={name} bucket={name} />;
    return part === "object" ? <ObjectPage key={name} bucket={name} /> : <Bucket key={name} name={name} />;
  }
  if (kind === "users") return name === undefined ? <Users /> : <User key={name} name={name} />;
  if (kind === "tables") {
    if (name === undefined) return <Tables />;
    if (part === "new") return <Item key="new" table={name} />;
    if (part === "items" && id !== undefined) return <Item key={id} table={name} id={id} />;
    return <Table key={name} name={name} />;
  }
  if (kind === "queues") return name === undefined ? <Queues /> : <Queue key={name} name={name} />;
  if (kind === "heat") return <HeatMap />;
  if (kind === "audit") return <Audit />;
  if (kind === "connect") return <Connect />;
  return <h1>There is no such page</h1>;
}

function LogOut(): JSX.Element {
  const action = useAction();
  const end = async (): Promise<void> => {
    await action.run(logOut);
  };
  return (
    <>
      <button type="button" disabled={action.isBusy} onClick={() => void end()}>
        Log out
      </button>
      {action.error === undefined ? null : (
        <p class="problem" role="alert">
          You are still logged in. {action.error.message}
        </p>
      )}
    </>
  );
}

// What came of the last action. It is there before it says something, or screen readers would miss it.
function Notice(): JSX.Element {
  const { text, isBad } = notice.value;
  return (
    <p class={isBad ? "notice problem" : "notice"} role="status">
      {text}
    </p>
  );
}

function Page(): JSX.Element {
  return (
    <>
      <a class="skip" href="#view">
        Skip the menu
      </a>
      <header>
        <span class="brand">
          <svg viewBox="0 0 32 32" aria-hidden="true">
            <path d="M16 2v20H6z" />
            <path class="jib" d="M18 7v15h8z" />
            <path d="M3 24h26l-4 6H7z" />
          </svg>
          Keelson
        </span>
        <nav aria-label="Views">
          <Link to={[]}>Overview</Link>
          <Link to={["buckets"]}>Buckets</Link>
          <Link to={["tables"]}>Tables</Link>
          <Link to={["queues"]}>Queues</Link>
          <Link to={["heat"]}>Heat map</Link>
          <Link to={["shards"]}>Shards</Link>
          <Link to={["placement"]}>Placement</Link>
          {role.value === "read_only" ? null : <Link to={["users"]}>Users</Link>}
          {role.value === "read_only" ? null : <Link to={["audit"]}>Audit</Link>}
          <Link to={["connect"]}>Connect</Link>
        </nav>
        {role.value === "read_only" ? <span class="hint">You may look, not change.</span> : null}
        {hasToken() || cookie("admin_csrf") !== "" ? <LogOut /> : null}
      </header>
      <main id="view" tabIndex={-1}>
        <Watch />
        <Notice />
        <View />
      </main>
    </>
  );
}

// The page stays behind the login: who logs in again goes on where the session has ended.
function App(): JSX.Element {
  return (
    <>
      <div key={person.value} hidden={isLoggedOut.value}>
        <Page />
      </div>
      {isLoggedOut.value ? <Login /> : null}
    </>
  );
}

// Escape closes the menu or form that has the focus, or else all that are open. A dialog takes the key for itself.
function closeMenus(event: KeyboardEvent): void {
  if (event.key !== "Escape" || event.isComposing || document.querySelector("dialog[open]") !== null) return;
  const focused = document.activeElement?.closest<HTMLDetailsElement>("details[open]") ?? undefined;
  for (const menu of focused === undefined ? document.querySelectorAll("details") : [focused]) menu.open = false;
  focused?.querySelector("summary")?.focus();
}

effect(followCluster);
place.subscribe(() => tell(""));
effect(() => {
  document.title = [...place.value.path, "Keelson"].join(" – ");
});
document.addEventListener("visibilitychange", followCluster);
document.addEventListener("keydown", closeMenus);
render(<App />, document.body);
