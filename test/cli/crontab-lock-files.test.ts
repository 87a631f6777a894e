/** Lines that share a `flock` file can run on different hosts, where the file excludes nothing. */
import { expect, test } from "vitest";
import { CrontabError } from "../../src/cli/crontab/parse.js";
import { crontabOf } from "../../src/cli/crontab/read.js";

const OPTIONS = { name: "app", system: false, hostZone: () => "UTC" };
const VARIABLES = "HOME=/srv\nDIR=/run\nLOCK=/run/a.lock\nFLOCK=/usr/bin/flock -n\n";
const linesOf = (commands: readonly string[]): string =>
  commands.map(command => `* * * * * ${command}\n`).join("");

function load(commands: readonly string[], system = false, variables = VARIABLES) {
  const files = [{ text: variables + linesOf(commands) }];
  return crontabOf({ files, ignored: [] }, { ...OPTIONS, system });
}

test.each([
  "flock /run/a.lock two",
  "/usr/bin/flock -n /run/a.lock two >> /var/log/two.log 2>&1",
  "flock -w 10 /run/a.lock two",
  "flock -w10 -x /run/a.lock two",
  "flock -xnE 0 /run/a.lock two",
  "flock -s /run/a.lock two",
  "flock --start 10 --length 5 /run/a.lock two",
  "exec 9>/run/a.lock; flock -u -x 9",
  "flock -n /run/a.lock -c 'two | three'",
  "flock --nonblock --timeout 5 --conflict-exit-code=0 -- /run/a.lock two",
  "flock --wait 0.5 --conflict-exit-code 0 /run/a.lock --command two",
  `flock -n "/run/a.lock" two`,
  "flock -n '/run//a.lock' two",
  "flock -n $LOCK two",
  `flock -n "\${DIR}/a.lock" two`,
  `flock -n \${UNSET:-/run}/a.lock two`,
  "$FLOCK $LOCK two",
  "L=$DIR/a.lock; flock $L two",
  "flock ~/../run/a.lock two",
  "flock ../run/a.lock two",
  "cd /run && flock -n ./a.lock two",
  "cd /srv/app; nice -n 19 ionice -c 3 timeout --kill-after 5 1h flock /run/a.lock two",
  "test -x /bin/two && A=1 cronitor exec abc flock /run/a.lock two",
  `bash -lc 'cd /run && flock -n a.lock two'`,
  "flock /run/b.lock flock /run/a.lock two",
  "flock /run/b.lock -c 'flock /run/a.lock two'",
  "( flock -n 9 || exit 1; two ) 9>/run/a.lock",
  "exec 200>>$LOCK; flock -w 5 200 && two",
  "holdfast lock a -- flock /run/a.lock two",
  "holdfast lock docker -- flock /run/a.lock two",
  `\${PROGRAM:-flock} /run/a.lock two`,
])("%s shares its file with a plain flock", command => {
  expect(() => load(["flock /run/a.lock one", command])).toThrow(
    new CrontabError(
      "line 5 and line 6 share the flock file /run/a.lock, which may not exclude them on " +
        "different hosts; in line 5, flock's command runs under no common lock, so use " +
        "holdfast lock NAME -- CMD with the same NAME in each line, with --try in place of " +
        "flock's -n; with access control, another user's line also needs credentials",
    ),
  );
});

test.each(["-s -x", "-sx", "-se", "--shared --exclusive"])("flock %s is exclusive", options => {
  const commands = ["flock -s /run/a.lock one", `flock ${options} /run/a.lock two`];
  expect(() => load(commands)).toThrow("share the flock file");
});

test.each([
  ["flock -w 10 /run/a.lock one", "flock -w 10 /run/b.lock two"],
  ["flock -E 0 /run/a.lock one", "flock -E 0 /run/b.lock two"],
  ["flock /run/a.lock one; flock /run/a.lock two", "three"],
  ["flock -s /run/a.lock one", "flock -n --shared /run/a.lock two"],
  ["flock -Fs /run/a.lock one", "flock -x -sw5 /run/a.lock two"],
  ["flock --start 0 /run/a.lock one", "flock --start 0 /run/b.lock two"],
  ["cd /one && flock .lock one", "cd /two && flock .lock two"],
  ["L=/one; flock $L one", "L=/two; flock $L two"],
  ["(flock 9; one) 9>/one", "(flock 9; two) 9>/two"],
  ["flock 9; one", "flock 9; two"],
  ["flock /run/a.lock one", "exec 9>/run/a.lock; flock -u 9"],
  ["flock /run/$HOLDFAST_JOB one", "flock /run/$HOLDFAST_JOB two"],
  ["flock /run/a.lock one", "two # flock /run/a.lock two"],
  ["flock /run/a.lock one", "echo flock /run/a.lock two"],
  ["docker exec a flock /run/a.lock one", "docker exec b flock /run/a.lock two"],
  ["ssh db flock /run/a.lock one", "ssh db flock /run/a.lock two"],
  ["holdfast lock a -- flock /run/a.lock one", "flock /run/a.lock holdfast lock a -- two"],
  ["holdfast lock a -- flock /a one", "holdfast --endpoints n1 --json lock a -- flock /a two"],
  [
    "HOLDFAST_ENDPOINTS=n1/ns/A holdfast lock a -- flock /a one",
    "holdfast lock A/a -- flock /a two",
  ],
  ["X='sh -c $X'; sh -c $X", `A=aa; ${"A=$A$A; ".repeat(40)}flock $A two`],
])("%s and %s are accepted", (...commands) => {
  expect(load(commands).jobs).toHaveLength(2);
});

const guarded = (args: string, at: number): string => `holdfast lock ${args} -- flock /a run${at}`;

test.each([
  ["a", "b", 'different names, "a" and "b"'],
  ["--wait 5s a", "--wait 5s b", 'different names, "a" and "b"'],
  ["-E 0 a", "-E 0 b", 'different names, "a" and "b"'],
  ["a --endpoints n1/ns/A", "a --endpoints=n1/ns/B", 'different names, "A/a" and "B/a"'],
  ["$ONE", "$TWO", "different names"],
  ["a", `\${NAME:-a}`, "different names"],
  ["$HOLDFAST_JOB", "$HOLDFAST_JOB", "no common lock"],
  ["a --shared", "--shared a", 'both hold the lock "a" with --shared'],
  ["a --permits 2", "a --permits=2", '--permits lets both hold the lock "a"'],
  ["a --permits=2", "a", "--permits lets both"],
  ["a", "a --permits $N", "--permits lets both"],
])("holdfast lock %s and holdfast lock %s do not replace flock", (one, other, cause) => {
  expect(() => load([one, other].map(guarded))).toThrow(cause);
});

test.each([
  ["a --try -E0", "--wait=5s a"],
  ["a --shared", "a"],
  ["a --permits 1", "a --permits=1"],
  ["a b", "c b"],
  ["a --owner --shared", "a --shared"],
  ["$LOCK", "/run/a.lock"],
  ["$(cat name)", "$(cat name)"],
])("holdfast lock %s and holdfast lock %s replace flock", (...calls) => {
  expect(load(calls.map(guarded)).jobs).toHaveLength(2);
});

test.each([
  "holdfast lock a -- sh -c 'cd /srv && flock /a two'",
  "flock /a -c 'cd /srv && holdfast lock a -- two'",
  "(flock 9; holdfast lock a -- two) 9>/a",
  "flock /a -c 'holdfast lock a -- two | logger || true'",
  "exec 9>/a; flock -n 9 || exit 0; A=1; exec holdfast lock a -- two",
  "flock /a docker exec app holdfast lock a -- two",
  "HF='holdfast lock --try'; $HF a -- flock /a two",
  "$HOLDFAST lock a -- flock /a two",
  "holdfast once job --cron '* * * * *' -- holdfast lock a -- flock /a two",
])("%s holds its lock for flock's command", command => {
  expect(load([guarded("a", 1), command]).jobs).toHaveLength(2);
});

test.each([
  "holdfast lock a -- prepare && flock /a two",
  "sh -c 'holdfast lock a -- prepare; flock /a two'",
  "sh -c '(flock 9; two) 9>/a'; holdfast lock a -- report",
  "flock /a -c 'holdfast lock a -- two && three'",
  "(flock 9; exec two; holdfast lock a -- true) 9>/a",
  "holdfast lock a-$(hostname) -- flock /a two",
  "holdfast lock a-$HOSTNAME -- flock /a two",
  "holdfast lock a-$(cat /etc/hostname) -- flock /a two",
  "holdfast elect a -- flock /a two",
  "other lock a -- flock /a two",
])("%s does not hold its lock for flock's command", command => {
  expect(() => load([guarded("a", 1), command])).toThrow(
    "in line 6, flock's command runs under no",
  );
});

test("every two lines need a common lock", () => {
  expect(() => load(["a b", "a", "b"].map(guarded))).toThrow(/^line 6 and line 7 share/);
});

test("readers may share a lock that excludes the writer", () => {
  const readers = ["one", "two"].map(name => `holdfast lock a --shared -- flock -s /a ${name}`);
  expect(load([...readers, guarded("a", 3)]).jobs).toHaveLength(3);
});

test("a variable of the host is compared by its name", () => {
  expect(() => load(["flock $TMP/a one", `flock \${TMP}/a two`])).toThrow("file $TMP/a,");
});

test("each user has its own home directory", () => {
  const lines = ["ana flock ~/a one", "bob flock $HOME/a two", "ana flock a three"];
  expect(() => load(lines, true, "")).toThrow("line 1 and line 3 share the flock file ~ana/a,");
});

test("the error lists a few lines, across the files of a directory", () => {
  const many = Array.from({ length: 7 }, (_, at) => `flock /b run${at}`);
  const files = [
    { file: "x", text: linesOf(["flock /b one"]) },
    { file: "y", text: linesOf(many) },
  ];
  expect(() => crontabOf({ files, ignored: [] }, OPTIONS)).toThrow(
    /^line 1 of x, line 1 of y, .* line 4 of y and 3 more share the flock file \/b,/,
  );
});
