import "./model";
import "./api.run";
import "./cluster";
