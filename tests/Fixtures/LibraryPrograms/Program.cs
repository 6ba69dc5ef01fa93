using RaftKv.LibraryPrograms;

// Programs that use TLS, SQLite and assertions, and know nothing of the simulator. tests/System/Programs runs them.
switch (args)
{
    case ["orders", "0", var scheme, _]:
        return await Orders.PlaceAsync(scheme);
    case ["orders", _, var scheme, var pragmas]:
        await Orders.ServeAsync(scheme, pragmas);
        break;
    case ["deployed", var build, var symptom]:
        await Deployed.ServeAsync(build, symptom);
        break;
    case ["migrates", var outcome]:
        return await Deployed.MigrateAsync(outcome);
    case ["visits", var rounds, .. var paths]:
        return await Deployed.VisitAsync(int.Parse(rounds), paths);
    case ["meets", var copy]:
        await Deployed.MeetAsync(copy == "1" ? "web2" : "web1");
        break;
    case ["gets", var url]:
        await Deployed.GetAsync(url);
        break;
    case ["notes"]:
        await Notes.ServeAsync();
        break;
    case ["creates-notes"]:
        await Notes.CreateTableAsync();
        break;
    case ["sql", .. var words]:
        await Notes.RunAsync(string.Join(' ', words));
        break;
    case ["certificates"]:
        await Certificates.CheckAsync();
        break;
    case ["databases"]:
        Databases.Check();
        break;
    case ["transfers"]:
        Databases.Transfer();
        break;
    case ["ship"]:
        Databases.Ship();
        break;
    case ["asserts", var kind]:
        Assertions.Run(kind);
        break;
    case ["shares"]:
        Sharing.Check();
        break;
    case ["lambda"]:
        Sharing.UseLambda();
        break;
    case ["races"]:
        Sharing.Race();
        break;
    default:
        throw new ArgumentException($"There is no program {string.Join(' ', args)}.");
}

return 0;
