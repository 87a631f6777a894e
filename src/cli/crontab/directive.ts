/** Parses the comment that names and configures a job: `# holdfast: report overlap=wait`. */
import { type JobSettings, SETTINGS, SettingError } from "../job/settings.js";

export interface Directive {
  readonly name?: string;
  readonly settings: JobSettings;
}

const MAX_NAME_LENGTH = 200;

/** Makes `onAbandon`, `on-abandon` and `ON_ABANDON` equal. */
const simplified = (key: string): string => key.toLowerCase().replace(/[-_]/g, "");

/** Returns null for an ordinary comment. Throws `SettingError` if the directive is invalid. */
export function directiveIn(comment: string): Directive | null {
  const [, text] = /^#+\s*holdfast\s*:(.*)$/is.exec(comment) ?? [];
  if (text === undefined) return null;
  const words = text.trim().replace(/\s+/g, " ").replace(/ ?= ?/g, "=").split(" ");
  const name = words[0]?.includes("=") ? undefined : words.shift();
  if (name !== undefined && (name.length > MAX_NAME_LENGTH || !/^[^\p{C}"']+$/u.test(name)))
    throw new SettingError(
      `a job name must have 1 to ${MAX_NAME_LENGTH} printable characters, without quotes`,
    );
  const settings: Record<string, unknown> = {};
  for (const word of words) {
    const [, key = "", value = ""] = /^([^=]*)=(.*)$/.exec(word) ?? [];
    const setting = SETTINGS.find(each => simplified(each.key) === simplified(key));
    if (setting === undefined)
      throw new SettingError(
        `${JSON.stringify(word.slice(0, 80))} is not a setting; write "# holdfast: NAME KEY=VALUE" ` +
          `with the keys ${SETTINGS.map(each => each.flag).join(", ")}`,
      );
    if (setting.key in settings) throw new SettingError(`${setting.flag} is given twice`);
    settings[setting.key] = setting.parse(value);
  }
  return { ...(name === undefined ? {} : { name }), settings };
}
