#!/usr/bin/env python3
"""bench/suite/league_traces.py, on small recordings in the five formats."""

import gzip
import lzma
import subprocess
import tempfile
import unittest
from pathlib import Path

SCRIPT = Path(__file__).resolve().parents[3] / "bench/suite/league_traces.py"


class LeagueTraces(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.sources = self.folder / "a clone/data"
        self.traces = self.folder / "traces"
        self.sources.mkdir(parents=True)
        recordings = {
            "OLTP.lis.zst": subprocess.check_output(["zstd", "-c"], input=b"7 2 0 0\n5 1 0 1\n"),
            "orm-busy.trace.xz": lzma.compress(bytes.fromhex("00000102 ffffffff")),
            "sprite.trace.gz": gzip.compress(b"0\n8\n"),
            "cloudPhysicsIO.csv": b"version,time,op,size,lbn\r\n1,5,2a,512,70\r\n1,6,28,4096,70\r\n",
            "request.trace.xz": lzma.compress(b"1 0 30\n2 4 900\n3 0 31\n"),
        }
        for name, data in recordings.items():
            (self.sources / name).write_bytes(data)

    def convert(self, status: int) -> str:
        """Runs the script, and returns its messages."""
        result = subprocess.run([SCRIPT, self.folder, self.traces], capture_output=True, text=True)
        self.assertEqual(result.returncode, status, result.stderr)
        return result.stderr

    def test_each_format_becomes_a_plain_trace(self) -> None:
        self.assertIn("sprite.trace.gz is short", self.convert(0))
        self.assertEqual({path.name: path.read_text() for path in self.traces.iterdir()}, {
            "oltp.txt": "7 1 r\n8 1 r\n5 1 r\n",
            "orm-busy.txt": "258 1 r\n4294967295 1 r\n",
            "sprite.txt": "1 1 r\n9 1 r\n",
            "vm-io.txt": "70 512 w\n70 512 r\n",
            "web.txt": "1 30 r\n5 900 r\n1 30 r\n",
        })

    def test_a_long_recording_is_cut(self) -> None:
        (self.sources / "request.trace.xz").write_bytes(lzma.compress(b"1 0 30\n" * 70_000))
        self.assertNotIn("request.trace.xz", self.convert(0))
        self.assertEqual((self.traces / "web.txt").read_text().count("\n"), 66_987)

    def test_a_damaged_recording_is_named(self) -> None:
        for path in self.sources.iterdir():
            whole = path.read_bytes()
            path.write_bytes(whole[:-6])
            self.assertIn(f"{path} is damaged", self.convert(1))
            path.write_bytes(whole)

    def test_a_missing_recording_is_named_before_anything_is_written(self) -> None:
        (self.sources / "request.trace.xz").unlink()
        self.assertIn("lacks request.trace.xz;", self.convert(1))
        self.assertFalse(self.traces.exists())

    def test_two_recordings_of_one_name_are_refused(self) -> None:
        (self.folder / "sprite.trace.gz").write_bytes(gzip.compress(b"3\n"))
        self.assertIn("sprite.trace.gz differ", self.convert(1))


if __name__ == "__main__":
    unittest.main()
