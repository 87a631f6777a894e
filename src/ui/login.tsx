/** The login form, shown when access control is enabled and no user is logged in. */
import { useState } from "preact/hooks";
import { login, messageOf } from "./connection.js";

export function Login() {
  const [failure, setFailure] = useState("");
  const [isBusy, setBusy] = useState(false);
  const submit = async (form: HTMLFormElement): Promise<void> => {
    const data = new FormData(form);
    setBusy(true);
    setFailure("");
    try {
      await login(String(data.get("user")), String(data.get("password")));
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
      <p class="soft">Access control is enabled on this cluster.</p>
      <label>
        User
        <input name="user" required autocomplete="username" />
      </label>
      <label>
        Password
        <input name="password" type="password" required autocomplete="current-password" />
      </label>
      {failure !== "" && (
        <p class="bad" role="alert">
          {failure}
        </p>
      )}
      <div class="buttons">
        <button type="submit" class="main" disabled={isBusy}>
          Log in
        </button>
      </div>
    </form>
  );
}
