/**
 * Finds out who calls before a service gets the call. Clients send a token in their metadata, under
 * either of two names; over HTTP/1.1 it is the header `Authorization`, without a scheme, and from
 * pages the second of the WebSocket's subprotocols.
 */

import { proofOf } from "../../api/calls/proof.js";
import type { Method, RpcCall, Services, StreamMethod } from "../grpc/method.js";
import type { Backend } from "./backend.js";
import { type Admit, deferringOpen } from "./deferred-open.js";
import { endOfStream, errorOf } from "./errors.js";

/** These need no user: clients log in with them, and load balancers check the health. */
const OPEN: ReadonlySet<string> = new Set(["etcdserverpb.Auth", "grpc.health.v1.Health"]);

const textIn = (value: string | string[] | undefined): string | undefined =>
  typeof value === "string" ? value : value?.[0];

function tokenIn({ metadata }: RpcCall): string | undefined {
  const { token, authorization, "sec-websocket-protocol": protocols } = metadata;
  const [, offered] = textIn(protocols)?.split(",") ?? [];
  return textIn(token) ?? textIn(authorization) ?? offered?.trim();
}

function unaryOf<T extends Extract<Method, { readonly kind: "unary" }>>(
  method: T,
  identify: Admit,
): T {
  return {
    ...method,
    handle(request, call) {
      const answer: { now?: Promise<unknown>; later?: (now: Promise<unknown>) => void } = {};
      const settle = (now: Promise<unknown>): void => {
        answer.now = now;
        answer.later?.(now);
      };
      const next = (): void => {
        try {
          settle(method.handle(request, call));
        } catch (error) {
          settle(Promise.reject(error));
        }
      };
      identify(call, next, error => settle(Promise.reject(error)));
      // Mostly it is known at once who calls.
      if (answer.now !== undefined) return answer.now;
      return new Promise(resolve => {
        answer.later = resolve;
      });
    },
  };
}

/** Streams end with errors after which clients resume them. */
const streamOf = (method: StreamMethod<unknown, unknown>, identify: Admit): Method =>
  deferringOpen(method, (call, next, refuse) =>
    identify(call, next, error => refuse(endOfStream(error))),
  );

/** The same services, for callers that are known. */
export function identified(services: Services, { context: { coordinator } }: Backend): Services {
  const identify =
    (isOpen: boolean): Admit =>
    (call, next, refuse) => {
      const { address, certificate } = call.source;
      coordinator.identify(proofOf(tokenIn(call), certificate), address, caller => {
        call.caller = caller;
        const refused = isOpen ? null : coordinator.refusalOf(caller);
        if (refused === null) next();
        else refuse(errorOf(refused));
      });
    };
  const known = (method: Method, isOpen: boolean): Method =>
    method.kind === "unary"
      ? unaryOf(method, identify(isOpen))
      : streamOf(method, identify(isOpen));
  return new Map(
    [...services].map(([service, methods]) => [
      service,
      new Map([...methods].map(([name, method]) => [name, known(method, OPEN.has(service))])),
    ]),
  );
}
