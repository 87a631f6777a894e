package holdfast

import (
	"context"
	"log/slog"
)

// log writes a record that belongs to no caller.
func (c *Client) log(level slog.Level, msg string, args ...any) {
	c.logContext(context.Background(), level, msg, args...)
}

// logContext writes a record from another goroutine, because a handler may block or use the client.
func (c *Client) logContext(ctx context.Context, level slog.Level, msg string, args ...any) {
	c.spawn(func() { c.settings.Logger.Log(ctx, level, msg, args...) })
}

// warnOnce logs each message only once. The caller must not hold the client's lock.
func (c *Client) warnOnce(ctx context.Context, msg string, args ...any) {
	if _, repeated := c.warned.LoadOrStore(msg, true); !repeated {
		c.settings.Logger.WarnContext(ctx, msg, args...)
	}
}

// logValues returns the context for a record about h. It omits the cancellation, because the hold
// has usually ended and a handler might drop the record.
func (h *hold) logValues() context.Context {
	if o := h.observation.Load(); o != nil {
		return o.values
	}
	return context.WithoutCancel(h.ctx.Context)
}
