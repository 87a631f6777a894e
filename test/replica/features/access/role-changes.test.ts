import { expect, test } from "vitest";
import { Cluster } from "../../cluster.js";

test("many changes to the permissions of a role are spread over several entries", () => {
  const s = new Cluster();
  const client = s.client();
  s.result(client.call("role.add", { role: "r" }));
  const grant = (n: number) =>
    client.call("role.grant", { role: "r", verbs: ["read"], prefix: `p${n}/` });
  s.results(...Array.from({ length: 30 }, (_, n) => grant(n)));
  expect(Math.max(...s.commandsCommitted().map(({ length }) => length))).toBeLessThanOrEqual(10);
});

test("many removals of roles are spread over several entries", () => {
  const s = new Cluster();
  const client = s.client();
  const roles = Array.from({ length: 30 }, (_, n) => ({ role: `r${n}` }));
  for (const role of roles) s.result(client.call("role.add", role));
  s.results(...roles.map(role => client.call("role.remove", role)));
  expect(Math.max(...s.commandsCommitted().map(({ length }) => length))).toBeLessThanOrEqual(10);
});
