# The suite of real pods on the test bed: what runs in at most ten minutes. The whole of it is `./dev test pods --engine NAME`.
if(MAINSTAY_SANITIZE OR NOT MAINSTAY_AGENT OR NOT MAINSTAY_RPC)
  return()
endif()
foreach(engine postgresql redis)
  mainstay_script_test(NAME cluster_quick_${engine} COMMAND run.py --engine ${engine} --quick --json ${CMAKE_BINARY_DIR}/cluster-${engine}.json
    LABELS pods TIMEOUT 900 ALONE)
endforeach()
foreach(story Postgresql Redis Rabbitmq WalVolume)
  mainstay_script_test(NAME cluster_volumes_${story} COMMAND test_volumes.py -v ${story} LABELS volumes TIMEOUT 900 ALONE)
endforeach()
mainstay_script_test(NAME cluster_gitops COMMAND test_gitops.py -v LABELS pods TIMEOUT 900 ALONE)
mainstay_script_test(NAME cluster_judge COMMAND test_judge.py -v LABELS unit TIMEOUT 60)
mainstay_script_test(NAME cluster_platform COMMAND test_platform_pods.py -v LABELS platform TIMEOUT 900 ALONE)
