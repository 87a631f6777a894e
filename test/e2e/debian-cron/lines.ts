/**
 * Crontabs of the kinds that people write. WHEN stands for a schedule, and PROBE for the program
 * that records what it observes.
 */
const { raw } = String;

/** Each entry becomes one file in /etc/cron.d. */
export const SYSTEM_FILES: Readonly<Record<string, string>> = {
  // Users
  root: "WHEN root PROBE",
  user: "WHEN app PROBE",
  "user-with-groups": "WHEN deploy PROBE",
  "user-without-home": "WHEN homeless PROBE",
  su: "WHEN root su -s /bin/sh -c 'PROBE a' app",
  // Arguments
  quotes: `WHEN app PROBE --name="a b" 'c  d' e\\ f ""`,
  tabs: "WHEN\tapp\t\tPROBE\ta",
  indented: "  WHEN   app   PROBE a",
  expansion: "WHEN deploy PROBE ~ $HOME/x logs/*.log $0 $#",
  substitution: "WHEN app PROBE `id -un` $(basename $PWD)",
  "trailing-comment": "WHEN app PROBE a#b # nightly",
  "non-ascii": "WHEN app PROBE grüße 日本",
  url: "WHEN app PROBE -fsS 'https://example.com/ping?a=1&b=2'",
  "find-exec": raw`WHEN deploy find logs -name '*.log' -exec PROBE {} \;`,
  backslashes: raw`WHEN app PROBE 'a\nb' 'c\\d' 'e\\\\f'`,
  "final-backslash": "WHEN app PROBE a \\",
  // Percent signs
  "escaped-percent": raw`WHEN app PROBE "$(date -ud @0 +\%Y-\%m-\%d)" '50\%'`,
  "percent-in-comment": "WHEN app PROBE # 100% safe",
  input: "WHEN app PROBE -s subject%Hello,%%bye",
  "input-with-newline": "WHEN app PROBE%a%",
  "empty-input": "WHEN app PROBE%",
  "input-with-backslashes": raw`WHEN app PROBE%a\%b\\%c\\\%d\\e\n$HOME`,
  "input-with-final-backslash": "WHEN app PROBE%a\\",
  "input-with-trailing-space": "WHEN app PROBE%a  ",
  // Redirections
  silenced: "WHEN app PROBE > /dev/null 2>&1",
  "log-file": "WHEN root PROBE >> /run/out/.log 2>&1",
  "dev-stdout": "WHEN root PROBE >> /dev/stdout 2>&1",
  "dev-stdout-of-user": "WHEN app PROBE >> /dev/stdout 2>&1",
  "dev-stderr": "WHEN root echo a > /dev/stderr && PROBE",
  "dev-stdin": "WHEN root PROBE < /dev/stdin%a",
  pipeline: "WHEN app echo a | PROBE 2>&1 | cat",
  "closed-pipe": "WHEN app (yes; echo $? > /run/out/.yes) | true; PROBE $(cat /run/out/.yes)",
  // Wrappers
  "change-directory": "WHEN deploy cd logs && PROBE",
  conditional: "WHEN root test -x /usr/sbin/anacron || { cd / && PROBE; }",
  "inline-variables": "WHEN app RAILS_ENV=production TZ=Asia/Tokyo PROBE",
  "login-shell": "WHEN app /bin/bash -l -c 'PROBE'",
  profile: "WHEN app . $HOME/.profile; PROBE",
  exec: "WHEN app exec PROBE",
  timeout: "WHEN app timeout 30m PROBE",
  flock: "WHEN root flock -n /run/job.lock PROBE",
  nice: "WHEN app nice -n 10 PROBE",
  nohup: "WHEN app nohup PROBE",
  setsid: "WHEN app setsid -w PROBE",
  background: "WHEN app PROBE &",
  umask: "WHEN app umask 077; PROBE",
  // Variables
  bash: "SHELL=/bin/bash\nWHEN app PROBE {a,b} &> /dev/null",
  "bash-env": "SHELL=/bin/bash\nBASH_ENV=/run/home/app/.profile\nWHEN app PROBE",
  path: "PATH=/run/bin:/usr/bin:/bin\nWHEN app probe path",
  "unexpanded-variables": "PATH=$HOME/bin:$PATH\nA=~/x\nB=$A\nWHEN app PROBE",
  "spaced-variables": `A = a  b \nB=" c"\nC='d'\nD=""\nWHEN app PROBE $A "$B"`,
  "quoted-trailing-space": 'A="a "\nWHEN app PROBE',
  "variable-with-signs": "A=a=b%c\\d # e\nWHEN app PROBE",
  "variable-order": "A=1\nA=2\nWHEN app PROBE\nA=3",
  home: "HOME=/run/home/deploy\nWHEN app PROBE",
  "missing-home": "HOME=/nonexistent\nWHEN app PROBE",
  logname: "LOGNAME=other\nUSER=other\nWHEN app PROBE",
  mail: 'MAILTO=""\nWHEN app PROBE',
  zones: "TZ=Asia/Tokyo\nCRON_TZ=Europe/Berlin\nWHEN app PROBE",
  // Files that only one of the two programs accepts
  "empty-variable": "A=\nWHEN app PROBE",
  "no-final-newline": "WHEN app PROBE",
  "windows-line-endings": "WHEN app PROBE a\r",
  "long-command": `WHEN app PROBE ${"a".repeat(1_000)}`,
  reboot: "@reboot app PROBE",
  "backwards-range": "*/10 * * * sat-sun app true\nWHEN app PROBE",
  "job-in-variable": "TZ=UTC WHEN app true\nWHEN app PROBE",
};

/** These lines together are root's own crontab. */
export const USER_LINES: Readonly<Record<string, string>> = {
  "own-crontab": "WHEN PROBE a",
  "own-crontab-input": "LOGNAME=other\nWHEN cd /run && PROBE%a",
};
