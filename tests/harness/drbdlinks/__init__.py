"""The file trees and mounts on which drbdlinks is tested."""
