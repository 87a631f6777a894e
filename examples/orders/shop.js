/**
 * Places orders for each customer, and waits until all of them have been processed.
 *
 *   node examples/orders/shop.js --orders 20 ada grace edsger
 */
import { parseArgs } from "node:util";
import { connect } from "holdfast/client";

const { values, positionals: customers } = parseArgs({
  allowPositionals: true,
  options: { orders: { type: "string", default: "10" } },
});
const hf = connect();
const orders = hf.queue("orders");
for (let number = 1; number <= Number(values.orders); number++) {
  for (const customer of customers) {
    const id = `${customer}-${number}`;
    // `dedupeKey` prevents duplicate orders if this program is run again after a crash.
    await orders.push({ id, customer, amount: number }, { group: customer, dedupeKey: id });
  }
}
console.log("all is ordered");
const accounts = await hf.kv.live({ prefix: "accounts/" });
for (const customer of customers) {
  const last = `${customer}-${values.orders}`;
  const done = await accounts.until(map => {
    const account = JSON.parse(map.get(customer) ?? '{"orders":[]}');
    return account.orders.includes(last) && account;
  });
  console.log(`${customer} has bought for ${done.total}`);
}
await hf.close();
