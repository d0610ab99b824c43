"""The parts of `phi-alerts`."""
