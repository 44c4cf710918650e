"""A pseudo-terminal for programs that behave otherwise when a person watches."""
import errno
import os


class Terminal:
    """Give `fd` to the program. After the block, `shown` is all that it wrote."""

    def __init__(self, typed=b""):
        self.screen, self.fd = os.openpty()
        self.shown = ""
        os.write(self.screen, typed)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        # The kernel passes output on later, so one read may see only a part. EIO marks the end.
        os.close(self.fd)
        shown = b""
        try:
            while more := os.read(self.screen, 4096):
                shown += more
        except OSError as problem:
            if problem.errno != errno.EIO:
                raise
        finally:
            os.close(self.screen)
        self.shown = shown.decode()
