/** Creates a service's methods from the names of their messages. */
import type {
  RequestReader,
  RpcCall,
  RpcStream,
  StreamMethod,
  UnaryMethod,
} from "../grpc/method.js";
import { MessageType } from "./codec.js";
import type { Message, MessageName, Reply } from "./messages.js";

export function unary<Request extends MessageName, Response extends MessageName>(
  request: Request,
  response: Response,
  handle: (request: Message<Request>, call: RpcCall) => Promise<Reply<Response>>,
): UnaryMethod<Message<Request>, Reply<Response>> {
  const [received, sent] = [new MessageType(request, true), new MessageType(response)];
  return { kind: "unary", request: received, response: sent, handle };
}

/** Creates a unary method that may wait indefinitely. */
export const waiting: typeof unary = (request, response, handle) => ({
  ...unary(request, response, handle),
  waits: true,
});

export function streaming<Request extends MessageName, Response extends MessageName>(
  request: Request,
  response: Response,
  open: (stream: RpcStream<Reply<Response>>) => RequestReader<Message<Request>>,
): StreamMethod<Message<Request>, Reply<Response>> {
  const [received, sent] = [new MessageType(request, true), new MessageType(response)];
  return { kind: "stream", request: received, response: sent, open };
}
