using RaftKv.Linearizability;

namespace Samples;

/// <summary>Records a history, and checks that it is linearizable.</summary>
internal static class CheckHistory
{
    public static async Task RunAsync(string[] args)
    {
        // Clients put "old" and then "new". The delete never returns, so it may still happen at any time.
        var recorder = new HistoryRecorder<KvInput, KvOutput>();
        var put = recorder.Call(client: 1, KvInput.Put("x", "old"), time: 0);
        recorder.Return(put, KvOutput.Done, time: 10);
        put = recorder.Call(client: 1, KvInput.Put("x", "new"), time: 11);
        recorder.Call(client: 3, KvInput.Delete("x"), time: 15);
        recorder.Return(put, KvOutput.Done, time: 20);

        // Then a client reads "old".
        var get = recorder.Call(client: 2, KvInput.Get("x"), time: 21);
        recorder.Return(get, KvOutput.Read("old"), time: 30);
        var history = recorder.ToHistory();

        // Without a budget, the check runs until it has a verdict.
        var result = Checker.Check(new KvModel(), history, new Budget { Steps = 1_000_000 });
        Console.WriteLine(result.Verdict);

        if (Checker.Explain(new KvModel(), history) is { } explanation)
        {
            Console.WriteLine(explanation.Sentence);
            foreach (var index in explanation.Core)
                Console.WriteLine($"- {history[index]}");
        }

        using (var file = File.Create("history.jsonl"))
            KvHistoryWriter.Write(history, file);
        using (var file = File.OpenRead("history.jsonl"))
        {
            var read = HistoryReader.Read(file, "history.jsonl");
            Console.WriteLine($"the file is {Checker.Check(read.Model, read.Operations).Verdict}, too");
        }
    }
}
