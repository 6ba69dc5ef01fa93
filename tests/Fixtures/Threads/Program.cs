using System.Reflection;

// Threads.dll CLASS METHOD runs a static method. It exits with code 1 if that returns false.
// Without arguments, it is an idle server.
if (args is not [var type, var name])
{
    await Task.Delay(Timeout.Infinite);
    return 0;
}

var method = Type.GetType($"RaftKv.Threads.{type}", throwOnError: true)!.GetMethod(name)!;
var result = method.Invoke(null, BindingFlags.DoNotWrapExceptions, null, null, null);
if (result is Task<bool> task)
    result = await task;
return result is false ? 1 : 0;
