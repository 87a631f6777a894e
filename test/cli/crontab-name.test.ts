/** Two applications must not share their jobs because their crontabs have a common file name. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { crontabNameOf } from "../../src/cli/crontab/crontab-name.js";

test.each([
  ["/srv/shop/crontab", "crontab"],
  ["config/Crontab", "Crontab"],
  ["crontab.txt", "crontab.txt"],
  ["/etc/cron.d/", "cron.d"],
  ["/etc/crontabs/.", "crontabs"],
  ["/etc/crontabs/root", "root"],
  ["/dev/stdin", "stdin"],
  ["/dev/fd/63", "63"],
  ["/etc/holdfast/app.crontab", "app.crontab"],
  ["app.cron", "app.cron"],
  ["App-crontab.txt", "App-crontab.txt"],
  ["application.crontab", "application.crontab"],
  ["crontab.app", "crontab.app"],
  ["/etc/cron.d/app", "app"],
])("%s needs a name, and the error says how to keep its jobs", (path, name) => {
  expect(() => crontabNameOf(path, undefined)).toThrow(`or --name ${name} if`);
  expect(crontabNameOf(path, name)).toBe(name);
});

test.each(["shop.crontab", "crontab.shop", "crontab-2", "shop", "shop-app.cron", "apple"])(
  "%s names its jobs",
  name => {
    expect(crontabNameOf(`/srv/crontab/${name}`, undefined)).toBe(name);
  },
);

test("the unit holdfast-cron@app keeps the jobs of app.crontab", () => {
  const path = new URL("../../deploy/systemd/holdfast-cron@.service", import.meta.url);
  const unit = readFileSync(path, "utf8").replaceAll("%i", "app");
  const commands = [...unit.matchAll(/^Exec.*holdfast cron (\S+)(?: --name (\S+))?/gm)];
  const names = commands.map(([, file = "", given]) => crontabNameOf(file, given));
  expect(names).toEqual(["app.crontab", "app.crontab"]);
});
