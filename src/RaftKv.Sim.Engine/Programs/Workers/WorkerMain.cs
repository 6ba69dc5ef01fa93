using System.Text.Json;

namespace RaftKv.Sim.Programs;

/// <summary>The entry point of a <see cref="ProgramWorker"/>.</summary>
internal static class WorkerMain
{
    private static void Main(string[] arguments) =>
        ProgramWorker.Run(JsonSerializer.Deserialize<WorkerSettings>(arguments.Single())!, Console.In, Console.Out);
}
