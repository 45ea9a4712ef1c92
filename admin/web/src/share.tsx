// An expiring link to an object.
import type { JSX } from "preact";

import { call } from "./api";
import { endpointOf } from "./connect";
import type { Deed } from "./forms";
import { objectPath, type StoredObject } from "./objects";
import { Copyable, timeText, visible } from "./parts";

export function sharing(bucket: string, object: StoredObject): Deed {
  return {
    title: "Create a link",
    what: `Anybody who has the link can download ${visible(object.key)}.`,
    fields: [
      {
        name: "seconds",
        label: "Valid for",
        choices: ["3600", "86400", "604800"],
        titles: ["1 hour", "1 day", "7 days"],
      },
      { name: "endpoint", label: "S3 address that the recipient can reach", value: endpointOf("s3") },
    ],
    act: async ({ seconds, endpoint }): Promise<JSX.Element> => {
      const path = objectPath(bucket, "links", object);
      const link = await call<{ url: string; expires_at?: string }>("POST", path, {
        endpoint,
        seconds: Number(seconds),
      });
      return (
        <>
          <p>
            {link.expires_at === undefined
              ? "This link never expires: the cluster runs without --credentials, so S3 is open to everybody."
              : `The link works until ${timeText(link.expires_at)}. To end all links early, delete the key of the user console-links.`}
          </p>
          <Copyable what="the link" copiesAtOnce>
            {link.url}
          </Copyable>
        </>
      );
    },
  };
}
