# The report needs the header, but says so only if "fixed" is among the goals.
missing_dependency: header report
	rm header.txt
header:
	cp bugs.mk header.txt
report: $(if $(filter fixed,$(MAKECMDGOALS)),header)
	for round in 1 2 3 4 5 6; do wc bugs.mk; done; cat header.txt
fixed:
