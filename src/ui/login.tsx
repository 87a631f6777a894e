/** The login form, shown when access control is enabled and no user is logged in. */
import { useState } from "preact/hooks";
import { messageOf } from "./connection.js";
import { NamespaceLine } from "./parts.js";
import { loginWithPassword, loginWithToken, revoking } from "./session.js";

const PasswordFields = () => (
  <>
    <label>
      User
      <input name="user" required autocomplete="username" />
    </label>
    <label>
      Password
      <input name="password" type="password" required autocomplete="current-password" />
    </label>
  </>
);

const TokenField = () => (
  <label>
    API token
    <input name="token" type="password" required autocomplete="off" />
  </label>
);

export function Login() {
  const [failure, setFailure] = useState("");
  const [isBusy, setBusy] = useState(false);
  const [usesToken, setUsesToken] = useState(false);
  const submit = async (form: HTMLFormElement): Promise<void> => {
    const data = new FormData(form);
    const text = (name: string): string => String(data.get(name));
    setBusy(true);
    setFailure("");
    try {
      if (usesToken) await loginWithToken(text("token").trim());
      else await loginWithPassword({ user: text("user"), password: text("password") });
    } catch (error) {
      setFailure(messageOf(error));
      setBusy(false);
    }
  };
  return (
    <form
      class="card login"
      onSubmit={event => {
        event.preventDefault();
        void submit(event.currentTarget);
      }}
    >
      <h1>Log in</h1>
      <NamespaceLine />
      <p class="soft">Access control is enabled on this cluster.</p>
      {revoking.value > 0 && (
        <p class="warn" role="status">
          The previous session is being revoked. This requires a majority of the members.
        </p>
      )}
      {usesToken ? <TokenField /> : <PasswordFields />}
      {failure !== "" && (
        <p class="bad" role="alert">
          {failure}
        </p>
      )}
      <div class="row">
        <button
          type="button"
          class="quiet"
          onClick={() => {
            setUsesToken(!usesToken);
            setFailure("");
          }}
        >
          {usesToken ? "Use a password" : "Use a token"}
        </button>
        <button type="submit" class="main" disabled={isBusy}>
          Log in
        </button>
      </div>
    </form>
  );
}
