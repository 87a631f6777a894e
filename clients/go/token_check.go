package holdfast

import "encoding/json"

// checkToken finds out whether the NOT_AUTHENTICATED of the parked call k concerns the token of the
// current connection, and reconnects only if it does. Before log format 12, a cluster stores that
// error like any other response, so a resent write can receive it forever although the new token is
// valid.
func (c *Client) checkToken(k *call, reason string) {
	switch t := &c.calls; {
	case c.settings.TokenFunc == nil:
	case t.denied[k]:
		// A check that takes longer than a retry must not delay the new token.
		c.renewToken(reason)
	case t.denied != nil:
		t.denied[k] = true
	default:
		t.denied = map[*call]bool{k: true}
		check := newCall("auth.status", nil, probing)
		check.denialIsFinal, check.then = true, c.tokenChecked
		c.start(check, never)
	}
}

func (c *Client) tokenChecked(_ json.RawMessage, err *Error) *Error {
	denied := c.calls.denied
	c.calls.denied = nil
	if err == nil {
		for k := range denied {
			k.denialIsFinal = true
		}
	} else if err.Code != "UNAVAILABLE" { // That code means that the connection has closed.
		c.renewToken(err.Message)
	}
	return nil
}

// storedDenial returns the error for a resent write that is rejected although the token is valid.
func storedDenial(op string) *Error {
	err := Error{Op: op, Message: "the current token is valid, " +
		"but the cluster repeats its rejection of an attempt with an earlier token"}
	return err.unknown()
}
