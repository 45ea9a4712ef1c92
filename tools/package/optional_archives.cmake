# keelson-targets.cmake includes this file after those of the configurations, and would then demand every archive.
# A project needs only those that it links, and its build names one that is missing.
unset(_cmake_import_check_targets)
