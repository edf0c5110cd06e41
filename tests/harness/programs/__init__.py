"""Programs that run inside nodes. They import only the standard library and each other."""
