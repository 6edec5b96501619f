# Turns a text file into C: cmake -DINPUT=FILE -DNAME=NAME -DOUTPUT=FILE.c -P embed.cmake
# The output defines two strings: NAME, the text, and NAME_sha256, its hash in base64.

# Three hexadecimal digits make two characters. The 256 bits make 43, and one more is padding.
set(alphabet "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/")
file(SHA256 "${INPUT}" hash)
set(base64 "")
foreach(at RANGE 0 63 3)
  string(SUBSTRING "${hash}00" ${at} 3 digits)
  foreach(shift 6 0)
    math(EXPR index "(0x${digits} >> ${shift}) & 63")
    string(SUBSTRING "${alphabet}" ${index} 1 character)
    string(APPEND base64 "${character}")
  endforeach()
endforeach()
string(SUBSTRING "${base64}" 0 43 base64)

file(WRITE "${OUTPUT}" "const char ${NAME}[] = {
#embed \"${INPUT}\" suffix(,)
0};
const char ${NAME}_sha256[] = \"${base64}=\";
")
