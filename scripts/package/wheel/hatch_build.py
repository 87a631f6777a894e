"""Tags the wheel for the platform of the executable, and for every version of Python."""

from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface


class PlatformTag(BuildHookInterface):
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        build_data["tag"] = f"py3-none-{self.config['platform']}"
        build_data["pure_python"] = False
