"""The threaded client, which runs the asyncio client in a background thread."""
