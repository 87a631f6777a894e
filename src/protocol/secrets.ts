/**
 * Masks the usual forms of secrets in commands and output. This is a best effort. Nodes apply it to
 * byte strings, so the patterns match only ASCII delimiters, take linear time, and never make the
 * text longer.
 */

/** The end of a name whose value is a secret. `PWD` and `bypass` are not such names. */
const NAME =
  "(?:password|passwd|passphrase|[_-]pass|[_-]pwd|secret|token|credentials?|" +
  "_key(?<!(?:lock|primary|foreign|sort|partition|cache|routing|idempotency|public)_key)|" +
  "(?:api|app|access|secret|private|signing|encryption|master)[_-]?key(?:_base)?)";
const SECRET_NAME = new RegExp(`${NAME}$`, "i");

const QUOTED = String.raw`"[^"\n]+|'[^'\n]+`;
const WORD = String.raw`[^ \t\r\n"']+`;
/** Excludes the next option, which is quoted only in a list of arguments. */
const NO_OPTION = `(?!-|(?<=, ?)["']-)`;

/** Matches the value of a short option. Its case matters, because `-P` is usually the port. */
function shortOption(programs: string, option: string): RegExp {
  const anyCase = programs.replace(/[a-z]/g, letter => `[${letter}${letter.toUpperCase()}]`);
  const program = String.raw`\b(?:${anyCase})[\w-]{0,8}[ "']`;
  // The search stops at the next such program, so that no text is scanned twice.
  const between = String.raw`(?:(?!${program})[^\n|;&]){0,512}?(?<=[ \t"'])`;
  const before = `${program}${between}${option}(?:["'], ?| )?`;
  return new RegExp(`(${before})${NO_OPTION}(${QUOTED}|${WORD})`, "g");
}

/** Each pattern captures the text before a secret, and then the secret with its opening quote. */
const PATTERNS = [
  String.raw`(://[^ \t\r\n:/@]{0,128}:)([^ \t\r\n/]{1,256})(?=@)`,
  String.raw`(${NAME}(?:=| = ))(${QUOTED}|[^ \t\r\n"'&;]+)`,
  `(${NAME}["']? ?(?::|=>) ?)(${QUOTED})`,
  // "Unexpected token: }" and similar messages must stay readable.
  String.raw`((?:password|[_-](?:key|token|secret)): )(?!YES\)|NO\))(${WORD})`,
  `(${NAME}(?<=--[a-z-]{1,48})(?:["'], ?| ))${NO_OPTION}(${QUOTED}|${WORD})`,
  `(authorization["']?: ?["']?[a-z]{1,16} )(${WORD})`,
  `([ "'](?:-u|--user)(?:["'], ?|[ =])["']?[\\w.@-]{1,128}:)(${WORD})`,
  String.raw`([?&](?:key|sig|signature)=)([^ \t\r\n"'&;]+)`,
  String.raw`(://(?:hooks\.slack\.com|hc-ping\.com|[\w.:-]{1,128}(?:/api)?/(?:web)?hooks?)/)(${WORD})`,
  "(-----BEGIN [A-Z ]{0,16}PRIVATE KEY-----\\r?\\n)([A-Za-z0-9+/=\\r\\n]+)",
]
  .map(source => new RegExp(source, "gi"))
  .concat(
    shortOption("mysql|mariadb|mongo|sshpass", "-p"),
    shortOption("redis-cli|valkey-cli", "-a"),
    // Python and Node.js quote all arguments of a child process that has failed.
    /((?:Command '[[(]|(?:Error|Expired): Command ')[^ \n]{1,256}(?<!') )((?:(?!' (?:returned|timed out|died) )[^\n])+)/g,
    /((?:^|Error: )Command failed: [^ \n]{1,256}(?<!\.) )(?!["']?\*+(?:[ .]|$)|\| )((?:(?! \| )[^\n])+)/g,
  );

/** A reference to a variable reveals nothing, and a fencing token is needed for debugging. */
const isHarmless = (before: string, value: string): boolean =>
  /^\$[{(A-Z_]/.test(value) || (/^\d+[,.)]?$/.test(value) && /token\W*$/i.test(before));

function masked(whole: string, before: string, secret: string): string {
  const quote = /^["']/.test(secret) ? secret.charAt(0) : "";
  const value = secret.slice(quote.length);
  return isHarmless(before, value) ? whole : `${before}${quote}${"***".slice(0, value.length)}`;
}

export const maskSecrets = (text: string): string =>
  PATTERNS.reduce((rest, pattern) => rest.replace(pattern, masked), text);

/** Whether a variable with this name usually holds a secret. */
export const isSecretName = (name: string): boolean => SECRET_NAME.test(name);
