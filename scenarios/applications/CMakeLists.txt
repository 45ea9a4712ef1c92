# keelson::cluster links this library, and so all that a test's storm needs. The gate needs only keelson_storms.
keelson_library(keelson_scenarios keelson_storms keelson_simulated_aws keelson_tripwire_waits)
