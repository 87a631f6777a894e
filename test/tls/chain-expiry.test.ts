/** The expiry of a node's certificates covers its whole chain. */
import { generateKeyPairSync } from "node:crypto";
import { expect, test } from "vitest";
import { endOf } from "../../src/server/tls/certificates.js";
import { makeCertificate } from "../../src/server/tls/der.js";

const DAY = 86_400_000;
const party = (name: string) => ({ name, ...generateKeyPairSync("ec", { namedCurve: "P-256" }) });
type Party = ReturnType<typeof party>;
const [node, middle, root, nextRoot] = [party("n1"), party("middle"), party("root"), party("root")];

const issue = (subject: Party, issuer: Party, days: number): string =>
  makeCertificate({
    subject: subject.name,
    issuer: issuer.name,
    hosts: subject === node ? ["n1"] : [],
    from: new Date(0),
    until: new Date(days * DAY),
    publicKey: subject.publicKey,
    signingKey: issuer.privateKey,
  });
const ca = (owner: Party, days: number): string => issue(owner, owner, days);
const [leaf, intermediate] = [issue(node, middle, 365), issue(middle, root, 500)];

test.each([
  ["an intermediate CA in the certificate file", 2, leaf + issue(middle, root, 2), []],
  ["the root beside a newer CA", 2, leaf + intermediate, [ca(nextRoot, 900), ca(root, 2)]],
  ["the root above a trusted intermediate CA", 2, leaf, [intermediate, ca(root, 2)]],
  ["a root that was renewed", 365, leaf + intermediate, [ca(root, 2), ca(root, 900)]],
  ["an unused CA", 365, leaf + intermediate, [ca(nextRoot, 2), ca(root, 900)]],
])("if %s expires on day 2, the node's expiry is on day %i", (_, day, cert, trusted) => {
  expect(endOf({ cert, ca: trusted })).toBe(day * DAY);
});
