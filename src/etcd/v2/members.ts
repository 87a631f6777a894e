/** Serves `/v2/members` and `/v2/machines`, which clients use to discover the other nodes. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { ERRORS, type ErrorCode, type ResultOf } from "holdfast-protocol";
import { RequestError } from "../../api/calls/failure.js";
import type { ApiContext } from "../../api/context.js";
import { jsonParams, sendBug, type UnaryCalls } from "../../api/http/unary-calls.js";
import { AssertionError } from "../../base/assert.js";
import type { Failure } from "../../replica/coordinator/index.js";
import { clientUrlsOf, nameOfMember, withoutScheme } from "../v3/cluster.js";
import { textOf } from "../v3/values.js";

type Member = ResultOf<"cluster.members">["members"][number];

const memberOf = (member: Member): object => ({
  id: member.id,
  name: nameOfMember(member),
  peerURLs: member.peerUrls,
  clientURLs: clientUrlsOf(member),
});

/** The errors for which etcd uses a different HTTP status than the native API. */
const STATUS: Partial<Record<ErrorCode, number>> = { MEMBER_EXISTS: 409, NO_SUCH_MEMBER: 404 };

const send = (reply: FastifyReply, status: number, body: object): void =>
  void reply
    .code(status)
    .header("content-type", "application/json")
    .send(`${JSON.stringify(body)}\n`);

const sendFailure = (reply: FastifyReply, { code, message }: Failure): void =>
  send(reply, STATUS[code] ?? ERRORS[code].httpStatus, { message: textOf(message) });

type Answer = (request: FastifyRequest, reply: FastifyReply) => Promise<void>;

export function addMembers(app: FastifyInstance, context: ApiContext, calls: UnaryCalls): void {
  const { coordinator } = context;
  const serve = (answer: Answer) => (request: FastifyRequest, reply: FastifyReply) => {
    void reply.header("x-etcd-cluster-id", coordinator.status().clusterId);
    void answer(request, reply).catch((error: unknown) => {
      if (error instanceof AssertionError)
        queueMicrotask(() => {
          throw error;
        });
      else if (error instanceof RequestError) sendFailure(reply, error);
      else sendBug(context, reply, error);
    });
  };
  const route = (method: string | string[], url: string, answer: Answer): void =>
    void app.route({ method, url, config: { sendFailure }, handler: serve(answer) });

  route(["GET", "HEAD"], "/v2/machines", async ({ protocol, headers }, reply) => {
    const { members } = await calls.ask("cluster.members", {}, reply);
    const known = members.flatMap(clientUrlsOf).sort();
    // A new cluster does not know its members' URLs yet. In that case, return the URL that this
    // client used.
    const urls = known.length > 0 ? known : [`${protocol}://${headers.host ?? "localhost"}`];
    void reply.header("content-type", "text/plain; charset=utf-8").send(urls.join(", "));
  });
  route("GET", "/v2/members", async (_request, reply) => {
    const { members } = await calls.ask("cluster.members", {}, reply);
    send(reply, 200, { members: members.map(memberOf) });
  });
  route("GET", "/v2/members/leader", async (_request, reply) => {
    const { leader } = await calls.ask("cluster.status", {}, reply);
    const { members } = await calls.ask("cluster.members", {}, reply);
    const found = members.find(({ id }) => id === leader);
    if (found === undefined) send(reply, 503, { message: "During election" });
    else send(reply, 200, memberOf(found));
  });
  route("POST", "/v2/members", async (request, reply) => {
    const peerUrls = peerUrlsIn(context, request);
    const wanted = { peerUrls, promote: true };
    const { member, members } = await calls.ask("cluster.add", wanted, reply);
    send(reply, 201, memberOf(members.find(({ id }) => id === member) as Member));
  });
  route("PUT", "/v2/members/:id", async (request, reply) => {
    const peerUrls = peerUrlsIn(context, request);
    await calls.ask("cluster.update", { member: idIn(request), peerUrls }, reply);
    void reply.code(204).send();
  });
  route("DELETE", "/v2/members/:id", async (request, reply) => {
    await calls.ask("cluster.remove", { member: idIn(request) }, reply);
    void reply.code(204).send();
  });
}

const idIn = ({ params }: FastifyRequest): string => (params as { readonly id: string }).id;

function peerUrlsIn(context: ApiContext, request: FastifyRequest): string[] {
  const { peerURLs: urls } = jsonParams(context, request);
  const isList = Array.isArray(urls) && urls.length > 0 && urls.every(url => URL.canParse(url));
  if (isList) return withoutScheme(urls as string[]) as string[];
  throw new RequestError({
    code: "INVALID_PARAMETER",
    message: 'the body must list peer URLs, for example {"peerURLs":["http://10.0.0.4:2380"]}',
    details: { parameter: "peerURLs" },
  });
}
