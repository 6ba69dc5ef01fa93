using System.Runtime.InteropServices;
using Microsoft.Extensions.Hosting;

namespace RaftKv.Programs;

/// <summary>Servers that meet SIGTERM in different ways, and programs that end with an exit code.</summary>
internal static class Lifetime
{
    public static async Task<int> RunAsync(string way)
    {
        if (way == "host")
        {
            using var host = new HostBuilder().UseConsoleLifetime().Build();
            await host.RunAsync();
            Console.WriteLine("stopped in order");
            return 0;
        }

        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var handler = PosixSignalRegistration.Create(PosixSignal.SIGTERM, signal =>
        {
            signal.Cancel = true;
            asked.TrySetResult();
        });
        if (way == "disposes")
            handler.Dispose();
        await asked.Task;
        if (way == "hangs")
            await Task.Delay(Timeout.Infinite);
        return way == "throws" ? throw new InvalidOperationException("the queue is dropped") : 3;
    }

    /// <summary>A main method without a result, as in a worker service.</summary>
    public static async Task SetExitCodeAsync()
    {
        Environment.ExitCode = 3;
        // Other processes run meanwhile.
        await Task.Delay(2000);
    }

    public static async Task<int> PrintExitCodeAsync()
    {
        await Task.Delay(1000);
        Console.WriteLine($"exit code {Environment.ExitCode}");
        return 0;
    }
}
