/**
 * Numbers invoices in a request handler. An order always receives the same number, even if the
 * server crashes and the caller retries at another instance.
 *
 *   node examples/invoices/server.js 8080
 *   curl -X PUT localhost:8080/orders/a7/invoice
 */
import { createServer } from "node:http";
import { connect } from "holdfast/client";

const invoices = connect().sequence("web-invoices");

const server = createServer(async (request, response) => {
  const order = /^\/orders\/([\w-]{1,64})\/invoice$/.exec(request.url ?? "")?.[1];
  if (request.method !== "PUT" || order === undefined) {
    response.writeHead(404).end();
    return;
  }
  try {
    const number = await invoices.next({ key: order });
    // A real service stores the invoice here, unless the order already has an invoice.
    response.end(JSON.stringify({ order, number }));
  } catch (error) {
    // The number may have been allocated. The caller's retry then receives that number.
    console.error(error);
    response.writeHead(503).end();
  }
});

server.listen(Number(process.argv[2] ?? 8080), "127.0.0.1", () => {
  const { port } = /** @type {import("node:net").AddressInfo} */ (server.address());
  console.log(`listening at http://127.0.0.1:${port}/`);
});
