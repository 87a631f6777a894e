// A vitest reporter that records errors outside of any test, which the JSON report omits.
import { writeFileSync } from "node:fs";

export default class Unhandled {
  onTestRunEnd(_modules, errors) {
    const path = process.env.UNHANDLED_ERRORS;
    if (path === undefined) return;
    const described = errors.map(error =>
      [
        `${error.type ?? "Error"}: ${error.name ?? ""}: ${error.message}`,
        error.VITEST_TEST_PATH && `while ${error.VITEST_TEST_PATH} ran`,
        error.VITEST_TEST_NAME && `in or after "${error.VITEST_TEST_NAME}"`,
        error.stack,
      ]
        .filter(Boolean)
        .join("\n"),
    );
    writeFileSync(path, JSON.stringify(described));
  }
}
