if(KEELSON_COVERAGE)
  add_compile_options(--coverage -fprofile-update=single "-fprofile-filter-files=[.]cc")
endif()

# One library a folder, linked along the arrows of README.md; tests/house_rules checks the includes.
foreach(folder base digest runtime storage raft kv date transport state coordinator placement recovery http access aws probe s3 dynamodb sqs sns events
               repair node aws_faults)
  add_subdirectory(${folder})
endforeach()
