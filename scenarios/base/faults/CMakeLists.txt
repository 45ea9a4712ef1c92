keelson_library(keelson_faults keelson_stage)
keelson_alone(fault_sentences.cc)  # A test links other sentences in the place of this file.
