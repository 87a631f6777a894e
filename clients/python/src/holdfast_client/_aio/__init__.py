"""The asyncio API. The threaded client runs the same code in a background thread."""
