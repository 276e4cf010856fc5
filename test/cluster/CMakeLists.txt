# Real pods on the test bed. With the full waits and every client, an engine's cases are `./dev test pods --engine NAME`.
if(MAINSTAY_SANITIZE OR NOT MAINSTAY_AGENT OR NOT MAINSTAY_RPC)
  return()
endif()
foreach(engine postgresql redis)
  mainstay_script_test(NAME cluster_quick_${engine} COMMAND run.py --engine ${engine} --quick --json ${CMAKE_BINARY_DIR}/cluster-${engine}.json
    LABELS pods TIMEOUT 900 ALONE)
endforeach()
# Every case on the charts' default versions, in slices that fit a run of CI. The default policies allow all that the strict ones do.
foreach(slice 1 2 3)
  mainstay_script_test(NAME cluster_postgresql_${slice} COMMAND run.py --engine postgresql --version 18 --quick --policies strict --slice ${slice}/3
    LABELS faults TIMEOUT 1200 ALONE)
  mainstay_script_test(NAME cluster_redis_${slice} COMMAND run.py --engine redis --version 8.8 --quick --policies strict --slice ${slice}/3
    LABELS faults TIMEOUT 1200 ALONE)
  mainstay_script_test(NAME cluster_rabbitmq_${slice} COMMAND run.py --engine rabbitmq --version 4.2 --quick --policies strict --slice ${slice}/3
    LABELS faults TIMEOUT 1200 ALONE)
endforeach()
foreach(story Postgresql Redis Rabbitmq WalVolume)
  mainstay_script_test(NAME cluster_volumes_${story} COMMAND test_volumes.py -v ${story} LABELS volumes TIMEOUT 900 ALONE)
endforeach()
mainstay_script_test(NAME cluster_gitops COMMAND test_gitops.py -v LABELS pods TIMEOUT 900 ALONE)
foreach(story Link Archives Redis)
  mainstay_script_test(NAME cluster_source_${story} COMMAND test_source_pods.py -v ${story} LABELS sites TIMEOUT 900 ALONE)
endforeach()
foreach(story first_step_and_back to_the_end undone)
  mainstay_script_test(NAME cluster_upgrade_${story} COMMAND test_upgrade_pods.py -v Upgrade.test_${story} LABELS major TIMEOUT 900 ALONE)
endforeach()
mainstay_script_test(NAME cluster_judge COMMAND test_judge.py -v LABELS unit TIMEOUT 60)
mainstay_script_test(NAME cluster_platform COMMAND test_platform_pods.py -v LABELS platform TIMEOUT 900 ALONE)
mainstay_script_test(NAME cluster_everyday COMMAND test_everyday.py -v LABELS platform TIMEOUT 900 ALONE)
foreach(story Postgresql Redis Rabbitmq)
  mainstay_script_test(NAME cluster_tls_${story} COMMAND test_encryption.py -v ${story} LABELS platform TIMEOUT 900 ALONE)
endforeach()
